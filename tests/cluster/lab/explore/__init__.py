"""Whole situations, written or drawn, and judged by what clients get."""
