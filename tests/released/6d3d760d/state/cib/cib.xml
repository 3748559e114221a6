<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0" cib-last-written="Sat Dec 26 17:26:20 2026" update-origin="lb1" update-client="crm_attribute" update-user="root">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false" />
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="0.1.0-buoy" />
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync" />
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="released" />
        <nvpair name="stonith-enabled" value="false" id="cib-bootstrap-options-stonith-enabled" />
        <nvpair id="cib-bootstrap-options-quorum-witness-password" name="quorum-witness-password" value="JTWy4TuJ1tgJ47Fw2EUgMhFSFZ4id0lv1wuGNQC/31w=" />
        <nvpair id="cib-bootstrap-options-quorum-witness" name="quorum-witness" value="10.9.0.3" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="lb1" />
      <node id="2" uname="lb2" />
    </nodes>
    <resources>
      <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="vip-instance_attributes">
          <nvpair name="ip" value="10.9.0.20" id="vip-instance_attributes-ip" />
        </instance_attributes>
        <operations>
          <op name="monitor" interval="10s" id="vip-monitor-10s" />
        </operations>
      </primitive>
    </resources>
    <constraints />
  </configuration>
  <status>
    <last_quorate epoch="5" ring="5" />
  </status>
</cib>