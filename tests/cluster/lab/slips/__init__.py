"""An operator's slips, and one judge of what Buoy says about them."""
