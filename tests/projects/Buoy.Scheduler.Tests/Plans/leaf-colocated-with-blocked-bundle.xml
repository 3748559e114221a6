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
      <primitive id="X" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="X-m">
          <nvpair id="X-m-target-role" name="target-role" value="Stopped" />
        </meta_attributes>
      </primitive>
      <bundle id="C">
        <podman image="x" replicas="2" />
        <network control-port="3121" />
        <primitive id="c" class="ocf" provider="pacemaker" type="Dummy" />
      </bundle>
      <primitive id="A" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints>
      <rsc_order id="o1" first="X" then="C" />
      <rsc_colocation id="k1" rsc="A" with-rsc="C" score="INFINITY" />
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
