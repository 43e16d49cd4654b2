"""What routes are built from: the app, access, validation, replies and the shared routes."""
