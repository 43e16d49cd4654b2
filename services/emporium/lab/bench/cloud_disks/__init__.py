"""Simulated cloud volumes with the limits of EBS gp3."""
