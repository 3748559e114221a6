"""The example on nodes in namespaces, under load, for scenarios that measure one event after another."""
