"""Settings of all programs, from the environment."""

import os

NODES = os.environ.get("SHARDBUS_NODE", "tcp://127.0.0.1:7400")  # separated by commas
CLIENT_KEY = os.environ.get("SHARDBUS_CLIENT_KEY")  # these two are for a secured cluster
SERVER_KEY = os.environ.get("SHARDBUS_SERVER_KEY")
PAYMENTS = os.environ.get("TICKETS_PAYMENTS", "127.0.0.1:8400")
GATEWAY = os.environ.get("TICKETS_GATEWAY", "127.0.0.1:8080")  # where the webhook goes
WEBHOOK_TOKEN = os.environ.get("TICKETS_WEBHOOK_TOKEN", "")
PAYMENT_TIMEOUT = float(os.environ.get("TICKETS_PAYMENT_TIMEOUT", "2"))  # seconds
