"""Commands that inject faults, measure performance and run course exercises."""
