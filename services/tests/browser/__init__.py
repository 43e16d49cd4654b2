"""The page in a real browser, over a store of real processes. Screenshots go to output/page/."""
