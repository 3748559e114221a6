using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Shell.Tests;

/// <summary>Services from a few values: <c>crm script</c>, <c>template</c>, <c>assist</c>, <c>site</c>.</summary>
public sealed class RecipeTests
{
    private static OfflineShell Shell()
    {
        SharedData.Require("/usr/lib/ocf/resource.d/heartbeat/Dummy");
        CibDocument cib = CibDocument.Empty();
        cib.Edit(root => root.Element("configuration")!.Element("crm_config")!.Add(new XElement("cluster_property_set",
            new XAttribute("id", "o"), new XElement("nvpair", new XAttribute("id", "o-s"),
                new XAttribute("name", "stonith-enabled"), new XAttribute("value", "false")))));
        return new OfflineShell(cib.ToXml());
    }

    [Fact]
    public void Script_OfEachRecipe_MakesWhatTheClusterTakes()
    {
        using var shell = Shell();
        int addresses = 0;
        foreach (string name in shell.Crm(["script", "list", "names"]).Output.Split('\n',
            StringSplitOptions.RemoveEmptyEntries).Where(n => n != "fence-ipmi"))
        {
            string[] values = [.. shell.Crm(["script", "show", name]).Output.Split('\n')
                .Where(l => l.EndsWith(" (required)", StringComparison.Ordinal)).Select(l => l.Trim().Split(' ')[0])
                .Select(p => p switch
                {
                    "id" => "id=my-" + name, "ip" => $"ip=192.0.2.{++addresses}", "resource" =>
                        "resource=my-apache", _ => p + "=x",
                })];
            (int status, string output, string error) = shell.Crm(["script", "run", name, .. values]);
            Assert.True((status, error) == (0, ""), $"{name}: {output}{error}");
        }
    }

    [Fact]
    public void Script_WithoutARequiredValue_SaysWhichOne()
    {
        using var shell = Shell();
        Assert.Equal((1, "ERROR: required parameter ip not set\n"), Said(shell, "script run virtual-ip id=v"));
        Assert.Equal((1, "ERROR: virtual-ip has no parameter port: expected id, ip, cidr_netmask, nic\n"),
            Said(shell, "script verify virtual-ip id=v ip=::1 port=1"));
    }

    [Fact]
    public void Template_FilledIn_IsApplied()
    {
        using var shell = Shell();
        string home = Directory.CreateTempSubdirectory("buoy-home").FullName;
        try
        {
            var services = new ShellServices
            {
                CibFile = shell.CibFile, ControlSocket = "/nonexistent/cluster.sock", IsTerminal = () => false,
                Variable = n => n == "HOME" ? home : null, Width = () => 80,
            };
            var output = new StringWriter();
            var error = new StringWriter();
            Assert.Equal(1, Shell2("template\nnew v virtual-ip\nshow\n"));
            Assert.Equal("ERROR: 8: required parameter ip not set\n", error.ToString());
            Assert.Equal(0, Shell2("template\nnew w virtual-ip params ip=192.0.2.7\napply update w\nup\n"));
            Assert.Contains("primitive w IPaddr2 \\\n\tparams ip=192.0.2.7", shell.Crm(["configure", "show"]).Output,
                StringComparison.Ordinal);

            int Shell2(string input) =>
                Buoy.Shell.Crm.Run(["configure"], new StringReader(input), output, error, services);
        }
        finally
        {
            Directory.Delete(home, recursive: true);
        }
    }

    [Fact]
    public void Assist_OfTwoResources_BondsThemOrGivesThemATemplate()
    {
        using var shell = Shell();
        Assert.Equal((0, ""), Said(shell, "configure primitive a Dummy"));
        Assert.Equal((0, ""), Said(shell, "configure primitive b Dummy"));
        Assert.Equal((0, ""), Said(shell, "configure assist weak-bond a b"));
        Assert.Equal((0, ""), Said(shell, "assist template a b"));
        Assert.Equal(
            """
            rsc_template template-dummy-1 Dummy
            primitive a @template-dummy-1
            primitive b @template-dummy-1
            primitive place-dummy-1 Dummy
            colocation place-constraint-1 inf: ( a b ) place-dummy-1
            property o: \
            	stonith-enabled=false

            """, shell.Crm(["configure", "show"]).Output);
    }

    [Fact]
    public void Site_Ticket_IsGrantedOnlyByForce()
    {
        using var shell = Shell();
        Assert.Equal(1, shell.Crm(["site", "ticket", "grant", "t"]).Status);
        Assert.Equal((1, "ERROR: site.ticket: the cluster has no state of the ticket t\n"),
            Said(shell, "site ticket show t"));
        Assert.Equal(0, shell.Crm(["-F", "site", "ticket", "grant", "t"]).Status);
        Assert.Equal("ticket t is granted\n", shell.Crm(["site", "ticket", "show", "t"]).Output);
    }

    private static (int Status, string Error) Said(OfflineShell shell, string words)
    {
        (int status, _, string error) = shell.Crm(words.Split(' '));
        return (status, error);
    }
}
