<cib validate-with="pacemaker-3.9" crm_feature_set="3.16.1" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="2" execution-date="1700001000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options" />
    </crm_config>
    <nodes>
      <node id="1" uname="n1" />
      <node id="2" uname="n2" />
    </nodes>
    <resources>
      <primitive id="fence" class="stonith" type="fence_xvm" />
      <clone id="c">
        <meta_attributes id="c-m">
          <nvpair id="c-m-globally_unique" name="globally-unique" value="true" />
          <nvpair id="c-m-notify" name="notify" value="true" />
          <nvpair id="c-m-clone_max" name="clone-max" value="2" />
          <nvpair id="c-m-clone_node_max" name="clone-node-max" value="2" />
        </meta_attributes>
        <primitive id="A" class="ocf" provider="pacemaker" type="Dummy">
          <operations id="ops">
            <op id="op" name="monitor" interval="10s" />
          </operations>
        </primitive>
      </clone>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="false" crmd="offline" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="A:0" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="A:0_last_0" operation="start" operation_key="A:0_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="fence" class="stonith" type="fence_xvm">
            <lrm_rsc_op id="fence_last_0" operation="start" operation_key="fence_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
          <lrm_resource id="A:1" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="A:1_last_0" operation="start" operation_key="A:1_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
