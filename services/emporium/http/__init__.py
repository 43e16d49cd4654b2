"""The programs that run a role: `serve` in the images, and `fork_server` on one machine."""
