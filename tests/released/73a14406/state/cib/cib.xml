<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="9" num_updates="0" admin_epoch="0" cib-last-written="Sun Jan 10 13:54:49 2027" update-origin="lb1" update-client="buoy" update-user="root">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false" />
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="0.10.0-buoy" />
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync" />
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="released" />
        <nvpair name="stonith-enabled" value="false" id="cib-bootstrap-options-stonith-enabled" />
        <nvpair id="cib-bootstrap-options-quorum-witness-password" name="quorum-witness-password" value="nepYHXrBX86oUXmVcZdQtr47OBM/bp8B77TDWNXZS2A=" />
        <nvpair id="cib-bootstrap-options-quorum-witness" name="quorum-witness" value="10.9.0.3" />
      </cluster_property_set>
      <cluster_property_set id="buoy-probe-3598d6d9">
        <nvpair id="buoy-probe-3598d6d9-probe-url" name="probe-url" value="http://www.example.com/a" />
        <nvpair id="buoy-probe-3598d6d9-probe-address" name="probe-address" value="10.9.0.20" />
        <nvpair id="buoy-probe-3598d6d9-probe-status" name="probe-status" value="200" />
        <nvpair id="buoy-probe-3598d6d9-probe-timeout" name="probe-timeout" value="5" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="lb1" />
      <node id="2" uname="lb2" />
    </nodes>
    <resources>
      <group id="service">
        <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="vip-instance_attributes">
            <nvpair name="ip" value="10.9.0.20" id="vip-instance_attributes-ip" />
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" id="vip-monitor-10s" />
          </operations>
        </primitive>
        <primitive id="lb" class="ocf" provider="heartbeat" type="haproxy">
          <instance_attributes id="lb-instance_attributes">
            <nvpair name="conffile" value="/run/work/lb/haproxy.cfg" id="lb-instance_attributes-conffile" />
          </instance_attributes>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="cli-prefer-service" rsc="service" role="Started" node="lb2" score="INFINITY" />
    </constraints>
  </configuration>
  <status>
    <last_quorate epoch="9" ring="5" />
    <protects_kubernetes />
    <change_history format="1" origin="2ad3035fa5c8547b" superseded="">
      <change hash="2ad3035fa5c8547b" rank="0" at="1799589265" node="lb1" user="root" wrote="323b602aebbb170c 323b632aebbb1c25" />
      <change hash="7a932019b667f3f6" rank="2" at="1799589265" node="lb1" user="root" wrote="80dbd05401359809 834f8413c562310b c6da4cd73de5a1a6 e2164644780d3427" />
      <change hash="98a2c3fd093b5f8a" rank="2" at="1799589265" node="lb1" user="root" wrote="5e9521dac1d0497b" />
      <change hash="6400598c46a79767" rank="2" at="1799589267" node="lb1" user="root" wrote="786333fc50dcb7e1" />
      <change hash="e98373e3a0b37950" rank="2" at="1799589267" node="lb1" user="root" wrote="85b97812aa343385" />
      <change hash="59129fdf269993a6" rank="2" at="1799589282" node="lb1" user="root" wrote="c1148d49fab68ca7 dae4a18a65bc44bd" />
      <change hash="97ce1c784009967e" rank="2" at="1799589283" node="lb1" user="root" wrote="2ce940dbab8b7210 5d0428634c8704a4 6973fdcc20a64a0b" />
      <change hash="444a851392080679" rank="2" at="1799589285" node="lb1" user="root" wrote="2237df7e31273b1e" />
      <change hash="fae2be44d4dfb8c6" rank="2" at="1799589289" node="lb1" user="root" wrote="2e2c156a887beae3 60ca1c4bb23a5ee1 7718fd71734c8f10 cdf2ada00bf80972 f25cb605d4007dbb" />
    </change_history>
  </status>
</cib>