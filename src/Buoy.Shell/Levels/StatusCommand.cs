using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Shell.Status;

namespace Buoy.Shell.Levels;

/// <summary>The <c>crm status</c> command.</summary>
internal static class StatusCommand
{
    /// <summary>The options that the command accepts.</summary>
    public static readonly string[] Options =
        ["bynode", "inactive", "ops", "timing", "failcounts", "verbose", "quiet", "xml", "simple", "tickets",
            "noheaders", "detail", "brief", "full"];

    public static bool Run(Crm crm, IReadOnlyList<string> arguments)
    {
        var options = new StatusOptions { Inactive = true, Live = crm.Source.IsLive };
        bool xml = false, full = false;
        foreach (string a in arguments)
        {
            string? name = Options.FirstOrDefault(o => o == a) ?? (a.Length > 1 ? Options.FirstOrDefault(o =>
                o.StartsWith(a, StringComparison.Ordinal)) : null);
            switch (name)
            {
                case "full":
                    full = true;
                    options = options with
                    {
                        GroupByNode = true, Timing = true,
                        Parts = options.Parts | StatusParts.Operations | StatusParts.FailCounts,
                    };
                    break;
                case "bynode":
                    options = options with { GroupByNode = true };
                    break;
                case "ops" or "timing":
                    options = options with
                    {
                        Timing = options.Timing || name == "timing", Parts = options.Parts | StatusParts.Operations,
                    };
                    break;
                case "failcounts":
                    options = options with { Parts = options.Parts | StatusParts.FailCounts };
                    break;
                case "tickets":
                    options = options with { Parts = options.Parts | StatusParts.Tickets };
                    break;
                case "noheaders":
                    options = options with { Parts = options.Parts & ~StatusParts.Summary };
                    break;
                case "quiet":
                    options = options with { Parts = options.Parts & ~StatusParts.Times };
                    break;
                case "brief":
                    options = options with { Brief = true };
                    break;
                case "detail":
                    options = options with { Detail = true };
                    break;
                case "inactive" or "verbose":
                    break;
                case "xml":
                    xml = true;
                    break;
                case "simple":
                    return new Tools.CrmMon(crm.Services).Run(["-s"], crm.Input, crm.Output,
                        crm.Messages.ErrorOutput) == 0;
                default:
                    crm.Messages.Error($"status: Unknown option '{a}': expected one of {string.Join(", ", Options)}");
                    return false;
            }
        }

        StatusFacts facts;
        try
        {
            facts = StatusFacts.Ask(crm.Source, crm.Connection);
        }
        catch (CibException e) when (e.Status == ControlStatus.NotConnected)
        {
            string why = ControlClient.ConnectError();
            crm.Messages.ErrorOutput.Write(
                $"error: Could not connect to launcher: {why}\ncrm_mon: Connection to cluster failed: {why}\n");
            crm.Messages.Error("status: crm_mon (rc=102): ");
            crm.Messages.ErrorOutput.Write(crm.Services.Absence());
            return false;
        }

        CibDocument cib = facts.Cib;
        DateTimeOffset now = crm.Services.Now();
        IStatusView view = crm.Services.Status(cib, now);
        options = options with { Fencings = facts.Fencings };
        if (crm.Json)
        {
            StatusJson.Write(crm.Output, view);
        }
        else if (xml)
        {
            crm.Output.Write(CibText.Format(new System.Xml.Linq.XElement("crm_mon",
                new System.Xml.Linq.XAttribute("version", "2.1.5"), StatusXml.Parts(
                    cib, view, options with { Parts = StatusParts.All }, now))) + "\n");
        }
        else
        {
            // When the output is grouped by node, inactive resources are listed only with "full".
            StatusReport.Print(
                crm.Output, cib, view, options with { Inactive = !options.GroupByNode || full }, now);
            DrainingSection.Print(crm.Output, facts.Drains);
            ProtectionSection.Print(crm.Output, facts.Ring);
            TakeoverSection.Print(crm.Output, facts.Ring);
            QuorumSection.Print(crm.Output, facts.Ring, cib);
            WitnessSection.Print(crm.Output, facts.Ring, cib);
            ReadinessSection.Print(crm.Output, cib, view);
            ListenerSection.Print(crm.Output, cib);
            ClientSection.Print(crm.Output, facts.Ring);
            ConflictSection.Print(crm.Output, facts.Ring);
            SharingSection.Print(crm.Output, facts.Ring, view);
            crm.Output.Write("\n");
        }

        return true;
    }
}
