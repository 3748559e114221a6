<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.1" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="2" execution-date="1700001000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-placement-strategy" name="placement-strategy" value="balanced" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" />
      <node id="2" uname="n2" />
      <node id="3" uname="n3" />
    </nodes>
    <resources>
      <primitive id="fence" class="stonith" type="fence_xvm" />
      <primitive id="A" class="ocf" provider="pacemaker" type="Dummy" />
      <primitive id="B" class="ocf" provider="pacemaker" type="Dummy" />
      <primitive id="C" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="B" node="n3" score="100" />
      <rsc_location id="l2" rsc="C" node="n1" score="100" />
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="B" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="B_last_0" operation="start" operation_key="B_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="C" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="C_last_0" operation="start" operation_key="C_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="A" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="A_last_0" operation="start" operation_key="A_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="n3" in_ccm="false" crmd="offline" join="member" expected="member">
      <lrm id="3">
        <lrm_resources />
      </lrm>
    </node_state>
  </status>
</cib>
