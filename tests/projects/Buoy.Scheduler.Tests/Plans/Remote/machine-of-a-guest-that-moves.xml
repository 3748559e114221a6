<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.1" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="2" execution-date="1700001000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-stonith-enabled" name="stonith-enabled" value="false" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" />
      <node id="2" uname="n2" />
    </nodes>
    <resources>
      <primitive id="vm" class="ocf" provider="pacemaker" type="VD">
        <meta_attributes id="vm-m">
          <nvpair id="vm-m-remote_node" name="remote-node" value="ast" />
        </meta_attributes>
      </primitive>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="t1">
          <nvpair id="t1-0" name="standby" value="on" />
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="vm" class="ocf" provider="pacemaker" type="VD">
            <lrm_rsc_op id="vm_last_0" operation="start" operation_key="vm_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="ast" class="ocf" provider="pacemaker" type="remote" container="vm">
            <lrm_rsc_op id="ast_last_0" operation="start" operation_key="ast_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources />
      </lrm>
    </node_state>
    <node_state id="ast" uname="ast" remote_node="true" in_ccm="true">
      <lrm id="ast">
        <lrm_resources />
      </lrm>
    </node_state>
  </status>
</cib>
