"""Process basics: clocks, errors, files, shutdown."""
