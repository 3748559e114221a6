using Buoy.Shell.Cluster;

namespace Buoy.Shell.Levels;

/// <summary>The top level of the crm shell.</summary>
internal sealed class RootLevel(Crm crm) : Level(crm)
{
    private static readonly string[] SubLevels = ["configure", "resource", "node", "cluster", "corosync", "ra",
        "options", "maintenance", "cib", "cibstatus", "script", "template", "site", "assist", "sbd"];

    public override string Name => "";

    public override IReadOnlyList<string> Commands { get; } =
    [
        .. SubLevels, "status", "verify", "history", "explain", "wait",
        "report",
    ];

    public override IReadOnlyDictionary<string, string> Aliases { get; } = new Dictionary<string, string>
    {
        ["st"] = "status", ["stat"] = "status", ["conf"] = "configure", ["cfg"] = "configure", ["res"] = "resource",
            ["rsc"] = "resource",
    };

    public override bool IsLevel(string command) => SubLevels.Contains(command);

    public override Level MakeLevel(string command) => command switch
    {
        "configure" => new ConfigureLevel(Crm),
        "resource" => new ResourceLevel(Crm),
        "node" => new NodeLevel(Crm),
        "cluster" => new ClusterLevel(Crm),
        "corosync" => new CorosyncLevel(Crm),
        "ra" => new RaLevel(Crm),
        "maintenance" => new MaintenanceLevel(Crm),
        "cib" => new CibLevel(Crm),
        "cibstatus" => new CibStatusLevel(Crm),
        "script" => new ScriptLevel(Crm),
        "template" => new TemplateLevel(Crm, null),
        "sbd" => new SbdLevel(Crm),
        "site" => new SiteLevel(Crm),
        "assist" => new AssistLevel(Crm, null),
        _ => new OptionsLevel(Crm),
    };

    public override bool Run(string command, IReadOnlyList<string> arguments)
    {
        switch (command)
        {
            case "status":
                return StatusCommand.Run(Crm, arguments);
            case "verify":
                return new ConfigureLevel(Crm).Run("verify", []);
            case "history":
                return HistoryCommand.Run(Crm, arguments);
            case "explain":
                if (arguments.Count != 1)
                {
                    return Usage("explain", "rsc", arguments.Count);
                }

                var cib = Crm.Source.Query();
                if (CibEdits.Resource(cib, arguments[0]) is null)
                {
                    return NoResource(cib, arguments[0]);
                }

                Crm.Output.Write(Crm.Connection.Call(Control.ControlCommand.Explain, null, ("resource",
                    arguments[0])).TrimEnd('\n') + "\n");
                return true;
            case "report":
                string hour = Crm.Services.Now().AddHours(-1).UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'",
                    System.Globalization.CultureInfo.InvariantCulture);
                return new Tools.CrmReport(Crm.Services).Run(["-f", hour, .. arguments], Crm.Input, Crm.Output,
                    Crm.Messages.ErrorOutput) == 0;
            case "wait":
                Crm.Wait = true;
                return Crm.WaitIfAsked();
            default:
                Crm.Messages.Error($"{command}: not supported");
                return false;
        }
    }
}
