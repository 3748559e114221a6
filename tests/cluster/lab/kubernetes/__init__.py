"""Buoy on the control-plane nodes of Kubernetes, with the real programs or with stand-ins."""
