"""The event feed, `GET /v1/events`: cursors, pages and long polling."""
