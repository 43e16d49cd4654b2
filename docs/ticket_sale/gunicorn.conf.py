"""Serves the shop to nginx: gunicorn --config gunicorn.conf.py."""

from pathlib import Path

wsgi_app = "backend:app"
pythonpath = str(Path(__file__).parent)
bind = "unix:/run/ticket-shop/gunicorn.sock"  # the shop trusts X-Forwarded-For only on a socket
preload_app = True  # a wrong setting stops the start
workers = 2  # one for each core
threads = 160  # the sum of max_conns in nginx.conf, because one worker may get every request
control_socket_disable = True  # it needs a home directory
