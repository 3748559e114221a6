"""Each way into Buoy, and the same ordinary year after it."""
