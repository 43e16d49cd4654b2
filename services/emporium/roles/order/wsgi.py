"""Builds and starts the components of an order replica, in the WSGI worker."""

from functools import partial

from flask import Flask

from emporium.contracts.edition import Edition
from emporium.core.node.app import create_app, dependencies_of
from emporium.core.node.replica import build_replica
from emporium.core.ops.config.settings import OrderSettings
from emporium.roles.order.known_orders import answers_when_sold
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState


def build(settings: OrderSettings, edition: Edition) -> Flask:
    """Start the replica, and return its Flask app. Raises SettingsError, FatalError."""
    sold = answers_when_sold(settings.order_acknowledge, settings.order_mode)
    service = partial(OrderService, sides=edition.sides, sold=sold)
    replica = build_replica(settings, edition, OrderState, service)
    return create_app(dependencies_of(settings, replica), edition)
