"""The HTTP layer of all roles: the server, overload protection, route helpers and health port."""
