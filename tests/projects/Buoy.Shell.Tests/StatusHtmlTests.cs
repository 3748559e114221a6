namespace Buoy.Shell.Tests;

public sealed class StatusHtmlTests
{
    [Theory]
    [InlineData("unmanaged-site", "", 0, "rsc-ok")]
    [InlineData("site", "is-managed", 0, "rsc-managed")]
    [InlineData("site", "", 7, "rsc-failed")]
    public void Resource_HasTheClassOfItsState_WhateverItsName(string id, string turnedOff, int rc, string style)
    {
        using var daemon = new FakeDaemon($"""
            <cib validate-with="pacemaker-3.9" epoch="1" admin_epoch="0" num_updates="0" have-quorum="1" dc-uuid="1">
            <configuration><crm_config/><nodes><node id="1" uname="lb1"/></nodes><resources>
            <primitive id="{id}" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="m">
            <nvpair id="n" name="{turnedOff}" value="false"/></meta_attributes></primitive>
            </resources><constraints/></configuration><status>
            <node_state id="1" uname="lb1" in_ccm="true" crmd="online" join="member" expected="member">
            <lrm id="1"><lrm_resources><lrm_resource id="{id}" class="ocf" provider="heartbeat" type="Dummy">
            <lrm_rsc_op id="{id}_last_0" operation_key="{id}_monitor_0" operation="monitor" interval="0" call-id="1"
              rc-code="{rc}" op-status="0" transition-key="1:1:{rc}:u"/>
            </lrm_resource></lrm_resources></lrm></node_state></status></cib>
            """);
        string page = daemon.Run("crm_mon", "-1", "-r", "--output-as=html").Output;
        Assert.Contains($"<span class=\"{style}\">{id}\t", page);
        Assert.Contains("<span> partition</span><span> with</span><span> quorum</span>", page);
    }
}
