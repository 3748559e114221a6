<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1" execution-date="1700001000">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="o-stonith-enabled" name="stonith-enabled" value="true" />
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1" />
      <node id="2" uname="n2" />
    </nodes>
    <resources>
      <clone id="F">
        <meta_attributes id="F-m">
          <nvpair id="F-m-globally-unique" name="globally-unique" value="true" />
        </meta_attributes>
        <primitive id="fence" class="stonith" type="fence_scsi">
          <meta_attributes id="fence-m">
            <nvpair id="fence-m-provides" name="provides" value="unfencing" />
          </meta_attributes>
        </primitive>
      </clone>
      <primitive id="A" class="ocf" provider="pacemaker" type="Dummy" />
    </resources>
    <constraints />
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
