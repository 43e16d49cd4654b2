"""The CSS of HTML reports and their timelines."""

from typing import Final

STYLE: Final = """
:root { color-scheme: light dark; --paper: light-dark(#f3f4f2, #121416);
  --card: light-dark(#fff, #1b1e21); --ink: light-dark(#171a1c, #eef0ee);
  --soft: light-dark(#575e62, #a7afb3); --line: light-dark(#d9dcd8, #343a3f);
  --bad: light-dark(#bd1515, #ff8d84); --good: light-dark(#0b6e3c, #6fd39b);
  --e0: light-dark(#8f5200, #e9ae4c); --e1: light-dark(#0b6e65, #45c9b9);
  --e2: light-dark(#6a3fc0, #b9a0ff); --e3: light-dark(#3f6b14, #a0cf68);
  --e4: light-dark(#a82a74, #f592c8); --on: light-dark(#fff, #14171a); }
body { margin: 0 auto; max-width: 62rem; padding: 1rem; background: var(--paper); color: var(--ink);
  font: 15px/1.45 system-ui, "Segoe UI", Roboto, sans-serif; font-variant-numeric: tabular-nums; }
h1 { font-size: 1.4rem; margin: .25rem 0; } h2 { font-size: 1.1rem; margin: 0 0 .25rem; }
h3, h4 { font-size: 1rem; margin: 0 0 .25rem; } h4 { color: var(--soft); }
img { max-width: 100%; } p, li { overflow-wrap: anywhere; }
p { margin: .25rem 0; } .soft { color: var(--soft); }
.passed { color: var(--good); } .failed { color: var(--bad); }
body > p > strong { font-size: 1.15rem; }
section, table { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; }
section { padding: .75rem 1rem; margin: .75rem 0; }
section section { border-width: 1px 0 0; border-radius: 0; padding: .75rem 0 0; }
table { width: 100%; border-spacing: 0; margin: .75rem 0; }
th, td { text-align: left; padding: .25rem .75rem; } th { font-weight: 500; color: var(--soft); }
tr + tr td { border-top: 1px solid var(--line); } td.n, th.n { text-align: right; }
a { color: inherit; } ul { list-style: none; margin: .5rem 0; padding: 0; }
li { padding-left: 1.4rem; text-indent: -1.4rem; } li pre { text-indent: 0; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; margin: .25rem 0 .5rem; font-size: 13px;
  padding: .375rem .625rem; border-radius: .25rem; background: var(--paper); }
summary { cursor: pointer; color: var(--soft); }
svg { display: block; width: 100%; height: auto; margin: .5rem 0; font-size: 11px; }
svg text { fill: var(--soft); } .grid { stroke: var(--line); } .alive { stroke: var(--soft); }
.silence { fill: var(--bad); } .bars { fill: var(--e1); opacity: .75; }
.gap { fill: var(--bad); opacity: .16; } svg text.stop { fill: var(--bad); font-weight: 650; }
svg text.on { fill: var(--on); } .mark circle { fill: var(--ink); }
svg .mark text { fill: var(--paper); font-size: 10px; text-anchor: middle; }
.e0 { fill: var(--e0); } .e1 { fill: var(--e1); } .e2 { fill: var(--e2); } .e3 { fill: var(--e3); }
.e4 { fill: var(--e4); }
@media print { details { display: none; } section { break-inside: avoid; } }
"""
