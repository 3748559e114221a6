using Buoy.Cib;
using Buoy.Shell.Configure;
using Buoy.Shell.Tools;

namespace Buoy.Shell.Levels;

/// <summary>crm site: manages the tickets of a cluster that is one of several sites.</summary>
internal sealed class SiteLevel(Crm crm) : Level(crm)
{
    private static readonly Dictionary<string, string[]> Options = new()
    {
        ["grant"] = ["--grant"], ["revoke"] = ["--revoke"], ["delete"] = ["--delete-attr", "granted"],
        ["standby"] = ["--standby"], ["activate"] = ["--activate"], ["show"] = ["--get-attr", "granted"],
        ["time"] = ["--get-attr", "last-granted"],
    };

    public override string Name => "site";

    public override IReadOnlyList<string> Commands { get; } = ["ticket"];

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        if (a.Count != 2)
        {
            Crm.Messages.Error($"site.ticket: expected an action and a ticket");
            return false;
        }

        if (!Options.TryGetValue(a[0], out string[]? options))
        {
            Crm.Messages.Error($"site.ticket: Expected one of {string.Join('|', Options.Keys)}");
            return false;
        }

        var reply = new StringWriter();
        var error = new StringWriter();
        string[] force = Crm.Force ? ["--force"] : [];
        int status = new CrmTicket(Crm.Services).Run(["-t", a[1], .. options, .. force], Crm.Input, reply, error);
        if (a[0] is "show" or "time")
        {
            string value = reply.ToString().Trim();
            if (status != 0 || value.Length == 0)
            {
                Crm.Messages.Error($"site.ticket: the cluster has no state of the ticket {a[1]}");
                return false;
            }

            if (a[0] == "time" && long.TryParse(value, out long seconds))
            {
                Crm.Output.Write(Cib.CibDocument.CTime(CibTime.FromUnix(seconds)) + "\n");
            }
            else
            {
                Crm.Output.Write($"ticket {a[1]} is {(CibBoolean.IsTrue(value) ? "granted" : "revoked")}\n");
            }

            return true;
        }

        Crm.Output.Write(reply.ToString());
        Crm.Messages.ErrorOutput.Write(error.ToString());
        return status == 0;
    }
}

/// <summary>crm assist: makes configuration changes that would otherwise take several commands.</summary>
/// <param name="outer">
/// The <c>configure</c> session from which this level was entered. If it is null, the level opens its own session and
/// commits it at the end.
/// </param>
internal sealed class AssistLevel(Crm crm, ConfigureSession? outer) : Level(crm)
{
    private ConfigureSession Session =>
        field ??= outer ?? new ConfigureSession(Crm.Source, Crm.Services, Crm.Messages) { Force = Crm.Force };

    public override string Name => "assist";

    public override void Begin() => _ = Session;

    public override IReadOnlyList<string> Commands { get; } = ["template", "weak-bond"];

    public override bool End() => outer is not null || Session.Commit(force: false, implied: true);

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        if (a.Count < 2)
        {
            return Usage(command, "primitive primitive", a.Count);
        }

        if (command == "template")
        {
            return Session.ShareTemplate(a);
        }

        return Session.WeakBond(a, Crm.Output);
    }
}
