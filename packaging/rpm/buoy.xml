<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Buoy</short>
  <description>Between the nodes of a Buoy cluster: ring, heartbeats, tunnel and invitations.</description>
  <port protocol="udp" port="5405-5412"/>
  <port protocol="udp" port="5415-5416"/>
  <port protocol="tcp" port="5416"/>
</service>
