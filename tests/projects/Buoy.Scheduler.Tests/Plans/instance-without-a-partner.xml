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
      <clone id="cA">
        <primitive id="A" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
      <clone id="cB">
        <meta_attributes id="cB-m">
          <nvpair id="cB-m-interleave" name="interleave" value="true" />
        </meta_attributes>
        <primitive id="B" class="ocf" provider="pacemaker" type="Dummy" />
      </clone>
    </resources>
    <constraints>
      <rsc_order id="o" first="cA" then="cB" />
      <rsc_location id="l" rsc="cA" node="n1" score="-100" />
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="B" class="ocf" provider="pacemaker" type="Dummy">
            <lrm_rsc_op id="B_last_0" operation="start" operation_key="B_start_0" transition-key="1:1:0:11111111-1111-1111-1111-111111111111" transition-magic="0:0;1:1:0:11111111-1111-1111-1111-111111111111" call-id="3" rc-code="0" op-status="0" interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" />
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources />
      </lrm>
    </node_state>
  </status>
</cib>
