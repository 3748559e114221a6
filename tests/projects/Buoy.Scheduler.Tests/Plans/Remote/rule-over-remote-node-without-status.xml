<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1" execution-date="1700001000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-stonith-enabled" name="stonith-enabled" value="false" />
        <nvpair id="o-cluster-name" name="cluster-name" value="x" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" />
      <node id="2" uname="n2" />
    </nodes>
    <resources>
      <primitive id="aem" class="ocf" provider="pacemaker" type="remote" />
      <primitive id="A" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints>
      <rsc_location id="l1" rsc="A">
        <rule id="l1r" score="-INFINITY">
          <expression id="l1e" attribute="#uname" operation="not_defined" />
        </rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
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
