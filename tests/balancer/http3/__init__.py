"""Tests of HTTP/3. scripts/extensions/ours_http3.sh runs them; e2e/http3 has the long ones."""
