# yaml-language-server: $schema=../values.schema.json
# The stocks edition, with caching in the frontends and the highest ID as leader. A job starts
# trading as soon as the store is installed.
edition: stocks
mode: leader
cache:
  mode: frontend
client:
  job:
    enabled: true
    run: client
    args: [--clients, "5", --sell-share, "0.5"]
