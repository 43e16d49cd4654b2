"""Building blocks for routes: the Flask app, authorization, validation, replies and shared
routes."""
