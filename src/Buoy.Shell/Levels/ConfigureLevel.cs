using Buoy.Cib;
using Buoy.Cib.Schema;
using Buoy.Shell.Configure;
using Buoy.Shell.Language;

namespace Buoy.Shell.Levels;

/// <summary>crm configure.</summary>
internal sealed class ConfigureLevel(Crm crm) : Level(crm)
{
    private ConfigureSession Session =>
        field ??= new ConfigureSession(Crm.Source, Crm.Services, Crm.Messages) { Force = Crm.Force };

    private ResourceTester Tester => new(Session, Crm.Services.Agents, Crm.Messages);

    public override string Name => "configure";

    public override void Begin() => _ = Session;

    public override IReadOnlyList<string> Commands { get; } =
    [
        .. CrmParser.Commands, "monitor", "commit", "verify", "show", "delete", "rename", "modgroup", "erase", "set",
            "get_property",
        "default-timeouts", "load", "save", "xml", "edit", "refresh", "schema",
        "user", "filter", "graph", "ptest", "rsctest", "upgrade", "validate-all", "validate_all", "assist",
        "cib", "cibstatus", "ra", "template",
    ];

    public override IReadOnlyDictionary<string, string> Deprecated { get; } = new Dictionary<string,
        string> { ["master"] = "ms", ["collocation"] = "colocation", ["get-property"] = "get_property" };

    public override IReadOnlyDictionary<string, string> Aliases { get; } = new Dictionary<string, string>
    {
        ["simulate"] = "ptest", ["rsc_tickets"] = "rsc_ticket",
    };

    public override bool IsLevel(string command) => command is "cib" or "cibstatus" or "ra" or "template"
        or "assist";

    public override Level MakeLevel(string command) => command switch
    {
        "cib" => new CibLevel(Crm), "cibstatus" => new CibStatusLevel(Crm),
        "template" => new TemplateLevel(Crm, Session), "assist" => new AssistLevel(Crm, Session),
        _ => new RaLevel(Crm),
    };

    /// <summary>The working copy.</summary>
    public Buoy.Cib.CibDocument Cib => Session.Cib;

    public bool Xml(string text)
    {
        // The text may be quoted, although the output of show does not quote it.
        if (text.Length > 1 && text[0] is '\'' or '"' && text[^1] == text[0])
        {
            text = text[1..^1];
        }

        return Session.Xml(text);
    }

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        // Standard input can be read only once.
        Session.Again = Crm.IsOneLine && !a.Contains("-") ? () => Change(command, a) : null;
        return Change(command, a);
    }

    private bool Change(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "commit":
                if (a.Count > 1 || (a.Count == 1 && a[0] is not ("force" or "replace" or "--force")))
                {
                    Crm.Messages.Error($"syntax parsing 'configure.commit {string.Join(' ', a)}'");
                    return false;
                }

                return Session.Commit(a is ["force"] or ["--force"], implied: false);
            case "verify":
                return Session.Verify();
            case "show":
                return Session.Show(a, Crm.Output);
            case "delete":
                return Session.Delete(a);
            case "rename":
                if (a.Count == 2)
                {
                    return Session.Rename(a[0], a[1]);
                }

                return Usage("rename", "old_id new_id", a.Count);
            case "modgroup":
                return Session.ModGroup(a);
            case "monitor":
                return Session.Monitor(["monitor", .. a]);
            case "set":
                if (a.Count == 2)
                {
                    return Session.Set(a[0], a[1]);
                }

                return Usage("set", "path value", a.Count);
            case "erase":
                if (a.Count > 0 && a[0] != "nodes")
                {
                    Crm.Messages.Error($"configure.erase: Expected 'nodes' (found '{a[0]}')");
                    return false;
                }

                return Session.Erase(a.Count > 0);
            case "default-timeouts":
                return Session.DefaultTimeouts(a);
            case "load":
                return Session.Load(a, Crm.Input);
            case "save":
                return Session.Save(a, Crm.Output);
            case "xml":
                return Session.Xml(string.Join(' ', a));
            case "edit":
                if (!Crm.Services.IsTerminal())
                {
                    Crm.Messages.Info("edit needs a terminal; use load or filter in a script");
                    return false;
                }

                return Session.Edit(a, Crm.Editor,
                    () => Crm.AskAtTerminal("Correct the text? With no, your edit is dropped"));
            case "refresh":
                Session.Refresh();
                return true;
            case "schema":
                return Schema(a);
            case "user":
                Crm.Messages.Error("configure.user: not supported; use acl_target");
                return false;
            case "get_property":
                return Property(a);
            case "ms":
                Crm.Messages.Warning($"\"ms\" is the old form of \"clone {string.Join(' ', a)}"
                    + (a.Contains("meta") ? " promotable=true\"" : " meta promotable=true\""));
                return Session.Define(["ms", .. a]);
            case "ptest":
                return CibStatusLevel.Simulate(Crm, Session.WithStatus(), "-S", a);
            case "filter":
                if (a.Count == 0)
                {
                    return Usage("filter", "filterprog [args ...]", 0);
                }

                return Session.Filter(a[0], [.. a.Skip(1)]);
            case "upgrade":
                return Session.Upgrade(Crm.Force || a is ["force"]);
            case "graph":
                return ConfigurationGraph.Write(Session.Cib, a, Crm.Output);
            case "rsctest":
                return Tester.Test(a);
            case "validate-all" or "validate_all":
                if (a.Count == 1)
                {
                    return Tester.ValidateAll(a[0]);
                }

                return Usage("validate-all", "rsc", a.Count);
            default:
                if (CrmParser.Commands.Contains(command))
                {
                    return Session.Define([command, .. a]);
                }

                return NotSupported(command);
        }
    }

    /// <summary>
    /// Commits pending changes. A user at a terminal is asked first. Otherwise they are committed without asking, as at
    /// the end of a file.
    /// </summary>
    public override bool End()
    {
        if (Session.IsChanged && Crm.Ask("Commit your changes before you leave") == false)
        {
            Crm.Messages.Info("the changes were discarded");
            return true;
        }

        return Session.Commit(force: false, implied: true);
    }

    private bool Schema(IReadOnlyList<string> a)
    {
        if (a.Count == 0)
        {
            Crm.Output.Write((string?)Session.Cib.Root.Attribute("validate-with") + "\n");
            return true;
        }

        if (CibSchema.VersionOf(a[0]) is not { } version || version > CibSchema.Newest)
        {
            Crm.Messages.Error($"schema {a[0]} does not exist");
            return false;
        }

        Session.Cib.Edit(root => root.SetAttributeValue("validate-with", a[0]));
        return true;
    }

    /// <summary>get_property [-t] [NAME …]. Without a name, lists the available properties.</summary>
    private bool Property(IReadOnlyList<string> a)
    {
        bool truth = a.Any(n => n is "-t" or "--true");
        List<string> names = [.. a.Where(n => !n.StartsWith('-'))];
        if (names.Count == 0)
        {
            Crm.Columns(Agents.ClusterOptions.Properties.Select(o => o.Name));
        }

        foreach (string name in names)
        {
            string? value = Session.Cib.Property(name) ?? Agents.ClusterOptions.Property(name)?.Default;
            if (truth)
            {
                value = CibBoolean.IsTrue(value ?? "") ? "true" : "false";
            }

            if (string.IsNullOrEmpty(value))
            {
                Crm.Messages.Error($"configure.get_property: {name}: Property not set");
                return false;
            }

            Crm.Output.Write(value + "\n");
        }

        return true;
    }
}
