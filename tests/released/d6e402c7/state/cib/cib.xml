<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0" cib-last-written="Sun Jan  3 18:20:03 2027" update-origin="lb1" update-client="crm_resource" update-user="root">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false" />
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="0.7.0-buoy" />
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync" />
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="released" />
        <nvpair name="stonith-enabled" value="false" id="cib-bootstrap-options-stonith-enabled" />
        <nvpair id="cib-bootstrap-options-quorum-witness-password" name="quorum-witness-password" value="/HCbafJt5EF0qm8EGHg9c6nAEhSTmey2g+SQ7PhSesA=" />
        <nvpair id="cib-bootstrap-options-quorum-witness" name="quorum-witness" value="10.9.0.3" />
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
    <last_quorate epoch="8" ring="5" />
    <protects_kubernetes />
    <change_history format="1" origin="8747eae2d6fca2cb" superseded="">
      <change hash="39028e9b638d80e" rank="2" at="1799000401" node="lb1" user="root" wrote="5e9521dac1d0497b" />
      <change hash="30fc58dcf77bc691" rank="2" at="1799000401" node="lb1" user="root" wrote="80dbd05401359809 834f8413c562310b c6da4cd73de5a1a6 e2164644780d3427" />
      <change hash="8747eae2d6fca2cb" rank="0" at="1799000401" node="lb1" user="root" wrote="323b602aebbb170c 323b632aebbb1c25" />
      <change hash="9fd34bf93e8104e9" rank="2" at="1799000401" node="lb1" user="root" wrote="786333fc50dcb7e1" />
      <change hash="fd332b61c58caafc" rank="2" at="1799000401" node="lb1" user="root" wrote="85b97812aa343385" />
      <change hash="6d3db3a759930b1f" rank="2" at="1799000402" node="lb1" user="root" wrote="2ce940dbab8b7210 5d0428634c8704a4 6973fdcc20a64a0b" />
      <change hash="86a14b998816a60f" rank="2" at="1799000402" node="lb1" user="root" wrote="c1148d49fab68ca7 dae4a18a65bc44bd" />
      <change hash="459127d862a8728c" rank="2" at="1799000403" node="lb1" user="root" wrote="2237df7e31273b1e" />
    </change_history>
  </status>
</cib>