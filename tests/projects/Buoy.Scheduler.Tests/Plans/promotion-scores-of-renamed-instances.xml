<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1" execution-date="1700001000">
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
      <clone id="C">
        <meta_attributes id="C-m">
          <nvpair id="C-m-promotable" name="promotable" value="true" />
        </meta_attributes>
        <primitive id="c" class="ocf" provider="pacemaker" type="Stateful" />
      </clone>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="st-1">
          <nvpair id="st-1-master-c:0" name="master-c:0" value="10" />
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="c:1" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="c:1_last_0" operation_key="c:1_start_0" operation="start" crm_feature_set="3.16.1" transition-key="1:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;1:1:0:00000000-0000-0000-0000-000000000000" call-id="11" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="st-2">
          <nvpair id="st-2-master-c:1" name="master-c:1" value="75" />
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="c:0" class="ocf" provider="pacemaker" type="Stateful">
            <lrm_rsc_op id="c:0_last_0" operation_key="c:0_start_0" operation="start" crm_feature_set="3.16.1" transition-key="1:1:0:00000000-0000-0000-0000-000000000000" transition-magic="0:0;1:1:0:00000000-0000-0000-0000-000000000000" call-id="12" rc-code="0" op-status="0" interval="0" last-rc-change="1700000000" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
