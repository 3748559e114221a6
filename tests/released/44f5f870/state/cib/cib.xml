<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="8" num_updates="0" admin_epoch="0" cib-last-written="Thu Dec 31 11:46:30 2026" update-origin="lb1" update-client="crm_resource" update-user="root">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false" />
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="0.3.0-buoy" />
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync" />
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="released" />
        <nvpair name="stonith-enabled" value="false" id="cib-bootstrap-options-stonith-enabled" />
        <nvpair id="cib-bootstrap-options-quorum-witness-password" name="quorum-witness-password" value="VnE4tJFJsNrX6BvswXgng2FyKBLN11K7R4Bo4VMjNGA=" />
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
    <protects_by_default />
    <change_history format="1" origin="8bd811514ecb2803" superseded="">
      <change hash="532bbaecc4231764" rank="2" at="1798717587" node="lb1" user="root" wrote="80dbd05401359809 834f8413c562310b c6da4cd73de5a1a6 e2164644780d3427" />
      <change hash="7a2ca3d64735b8c3" rank="2" at="1798717587" node="lb1" user="root" wrote="5e9521dac1d0497b" />
      <change hash="8bd811514ecb2803" rank="0" at="1798717587" node="lb1" user="root" wrote="323b602aebbb170c 323b632aebbb1c25" />
      <change hash="172e1796cad2be46" rank="2" at="1798717588" node="lb1" user="root" wrote="786333fc50dcb7e1" />
      <change hash="e9daa9ebc8af81bb" rank="2" at="1798717588" node="lb1" user="root" wrote="85b97812aa343385" />
      <change hash="13201f9f928e6cc0" rank="2" at="1798717589" node="lb1" user="root" wrote="c1148d49fab68ca7 dae4a18a65bc44bd" />
      <change hash="20159ffe564f05ec" rank="2" at="1798717589" node="lb1" user="root" wrote="2ce940dbab8b7210 5d0428634c8704a4 6973fdcc20a64a0b" />
      <change hash="7e30eebbfd9e10bc" rank="2" at="1798717590" node="lb1" user="root" wrote="2237df7e31273b1e" />
    </change_history>
  </status>
</cib>