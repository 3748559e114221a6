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
      <primitive id="A" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="offline" join="down" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="t1">
          <nvpair id="t1-0" name="shutdown" value="1700000900" />
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources />
      </lrm>
    </node_state>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="2">
        <lrm_resources />
      </lrm>
    </node_state>
  </status>
</cib>
