using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Levels;

/// <summary>A simulated cluster status. See <see cref="StatusEdits"/>.</summary>
internal sealed class SimulatedStatus(CibDocument cib, string origin)
{
    /// <summary>A whole CIB, of which only the status and the quorum flag are used.</summary>
    public CibDocument Cib { get; } = cib;

    /// <summary>Where the status was loaded from: live, shadow:NAME or a file.</summary>
    public string Origin { get; } = origin;

    /// <summary>The commands that have changed the status since it was loaded.</summary>
    public List<string> Changes { get; } = [];

    /// <summary>Replaces another CIB's status and quorum flag with the simulated ones.</summary>
    public void CopyInto(CibDocument other) => other.Edit(root =>
    {
        root.Element("status")?.Remove();
        root.Add(new XElement(Cib.Section("status") ?? new XElement("status")));
        root.SetAttributeValue("have-quorum", (string?)Cib.Root.Attribute("have-quorum"));
    });
}

/// <summary>crm cibstatus: simulates how the cluster would react to a changed status.</summary>
internal sealed class CibStatusLevel(Crm crm) : Level(crm)
{
    public override string Name => "cibstatus";

    public override IReadOnlyList<string> Commands { get; } =
        ["load", "save", "origin", "show", "node", "op", "quorum", "ticket", "run", "simulate"];

    private SimulatedStatus Now => Crm.Supposed ??= new SimulatedStatus(Crm.Source.Query(), Crm.Copy is { } copy
        ? "shadow:" + copy : "live");

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "load":
                if (a.Count == 1)
                {
                    return Load(a[0]);
                }

                return Usage(command, "file|shadow:cib|live", a.Count);
            case "save":
                return Save(a.Count > 0 ? a[0] : Now.Origin);
            case "origin":
                Crm.Output.Write(Now.Origin + "\n");
                return true;
            case "show":
                Crm.Output.Write(a.Contains("changed") ? string.Concat(Now.Changes.Select(c => c + "\n"))
                    : CibText.Format(Now.Cib.Section("status")!));
                return true;
            case "node":
                if (a.Count == 2)
                {
                    return Change(command, a, new StatusEdits(Now.Cib).Node(a[0], a[1]));
                }

                return Usage(command, "node online|offline|unclean", a.Count);
            case "ticket":
                if (a.Count == 2)
                {
                    return Change(command, a, new StatusEdits(Now.Cib).Ticket(a[0], a[1]));
                }

                return Usage(command, "ticket grant|revoke|activate|standby", a.Count);
            case "op":
                if (a.Count >= 3)
                {
                    return Change(command, a, new StatusEdits(Now.Cib).Operation(a[0], a[1], a.Skip(2)));
                }

                return Usage(command, "operation rsc exit_code", a.Count);
            case "quorum":
                if (a is not ["true" or "yes" or "on" or "1" or "false" or "no" or "off" or "0"])
                {
                    return Usage(command, "true|false", a.Count);
                }

                new StatusEdits(Now.Cib).Quorum(a[0] is "true" or "yes" or "on" or "1");
                return Change(command, a, null);
            default:
                return Simulate(Crm, Crm.Source.Query(), command == "run" ? "-R" : "-S", a);
        }
    }

    /// <summary>Runs the scheduler on a configuration, with the simulated status if there is one.</summary>
    public static bool Simulate(Crm crm, CibDocument cib, string option, IReadOnlyList<string> a)
    {
        if (crm.Services.Simulate is not { } simulate)
        {
            crm.Messages.Error("simulate: not supported here");
            return false;
        }

        crm.Supposed?.CopyInto(cib);
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, cib.ToXml());
            List<string> options = [option, "-x", file];
            options.AddRange(a.Contains("scores") ? ["-s"] : []);
            options.AddRange(a.Contains("utilization") ? ["-U"] : []);
            return simulate([.. options], crm.Input, crm.Output, crm.Messages.ErrorOutput) == 0;
        }
        finally
        {
            File.Delete(file);
        }
    }

    private bool Change(string command, IReadOnlyList<string> a, string? wrong)
    {
        if (wrong is not null)
        {
            Crm.Messages.Error($"cibstatus.{command}: {wrong}");
            return false;
        }

        Now.Changes.Add($"{command} {string.Join(' ', a)}");
        return Now.Origin == "live" || Save(Now.Origin);
    }

    private bool Load(string from)
    {
        Crm.Supposed = null;
        if (from == "live")
        {
            return true;
        }

        if (PathOf(from) is not { } file || !File.Exists(file))
        {
            Crm.Messages.Error($"cibstatus.load: {from}: no such file or copy");
            return false;
        }

        Crm.Supposed = new SimulatedStatus(CibDocument.Parse(CibFile.ReadText(file, InputFile.OpenRead)), from);
        return true;
    }

    /// <summary>Saves the simulated status. If the file already holds a CIB, only its status is replaced.</summary>
    private bool Save(string to)
    {
        if (PathOf(to) is not { } file)
        {
            Crm.Messages.Error("cibstatus.save: the cluster's own state cannot be written: expected file|shadow:cib");
            return false;
        }

        CibDocument whole = File.Exists(file)
            ? CibDocument.Parse(CibFile.ReadText(file, InputFile.OpenRead)) : Crm.Source.Query();
        Now.CopyInto(whole);
        File.WriteAllText(file, whole.ToXml());
        return true;
    }

    private string? PathOf(string name)
    {
        if (name == "live")
        {
            return null;
        }

        if (name.StartsWith("shadow:", StringComparison.Ordinal))
        {
            return Crm.Services.ShadowFile(name[7..]);
        }

        return name;
    }
}
