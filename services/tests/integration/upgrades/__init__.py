"""Earlier releases: their programs, their data, and upgrades from them."""
