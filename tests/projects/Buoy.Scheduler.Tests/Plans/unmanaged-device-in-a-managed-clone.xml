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
      <clone id="fences">
        <primitive id="fence" class="stonith" type="fence_xvm">
          <meta_attributes id="fence-m">
            <nvpair id="fence-m-is_managed" name="is-managed" value="false" />
          </meta_attributes>
        </primitive>
      </clone>
    </resources>
    <constraints />
  </configuration>
  <status>
    <node_state id="1" uname="n1" in_ccm="false" crmd="offline" join="member" expected="member">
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
