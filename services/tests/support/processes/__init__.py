"""Programs and stores that run as processes of their own."""
