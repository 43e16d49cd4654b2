"""Reports and plots of scenarios and benchmarks."""
