"""Clusters and load at production size."""
