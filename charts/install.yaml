# `make install` keeps a release's values, except for these. ARGS takes precedence over this file.
image:
  # Per-role pins would override the tag of the new images.
  tags: {frontend: "", cache: "", catalog: "", order: "", client: ""}
  digests: {frontend: "", cache: "", catalog: "", order: "", client: ""}
upgrade:
  # Finalizing cannot be undone, so it applies only to the run that requests it.
  finalize: false
