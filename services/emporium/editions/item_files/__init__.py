"""Reads item files for all editions and deployments (docs/reference/item-files.md).

Each format turns its rows into drafts, whose values are still text. `reader` validates all drafts
by the same rules.

| module | job |
|---|---|
| `detection`, `reader` | detect the format; validate the items |
| `draft`, `drafts`, `options` | the records that the modules share |
| `init_lines` | `init,number,stock,cost,topic,title` |
| `sheet`, `columns` | the header and rows of a CSV file; which column holds which field |
| `plain_table`, `shopify`, `woocommerce`, `shop_values` | the kinds of CSV file |
| `rule_columns`, `sale_rules`, `times` | the columns and values of rules, such as a limit |
| `stock_columns`, `quantities` | the column and the value of a stock, delivery or capacity |
| `column_names` | the kind of price that a column's name suggests |
| `offers` | whether a row is for sale (`status`), and at what price (`prices`) |
| `unused`, `harmless` | the error about the columns and sheets that nothing has read |
| `variants` | the products and variants of a plain table |
| `currency` | compares the file's currency with the store's |
| `invalid_rows` | the report of invalid rows |
| `workbook` | turns a workbook into text |
| `decoration` | the notes and totals among the rows |
| `amounts`, `ids` | numbers as spreadsheets format them; ids derived from names |

The result depends only on the file and the options, never on the date, the locale or the machine's
time zone: every catalog replica must read the same items.
"""
