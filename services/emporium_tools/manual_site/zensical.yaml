# `nav` is appended from docs/README.md.
site_name: Emporium
use_directory_urls: false # for hosts without directory indexes, such as an S3 bucket
extra_css: [manual.css]
theme:
  variant: modern
  font: false # fonts would come from Google
  features: [content.code.copy, navigation.footer, search.highlight, toc.follow]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }
# Only syntax that GitHub renders too.
markdown_extensions:
  - emporium_tools.manual_site.github:GitHub
  - md_in_html
  - sane_lists
  - tables
  - toc: { permalink: true, toc_depth: 3 }
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.magiclink
  - pymdownx.superfences:
      custom_fences:
        - { name: mermaid, class: mermaid, format: pymdownx.superfences.fence_code_format }
        - { name: text, class: output no-copy, format: pymdownx.superfences.fence_code_format }
