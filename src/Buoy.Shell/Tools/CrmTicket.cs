using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_ticket(8): tickets of clusters that share resources over several sites.</summary>
internal sealed class CrmTicket(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        Usage: crm_ticket COMMAND [OPTION …]
        Tells and changes the tickets of this site.

          -l, --info                   tickets and their state
          -L, --details                the same with all attributes
          -w, --raw                    only their ids
          -q, --query-xml              as XML
          -c, --constraints            constraints that need them
          -g, --grant                  this site has the ticket
          -r, --revoke                 this site has it no longer
          -s, --standby                resources are stopped in order before it is revoked
          -a, --activate               ends --standby
          -G, --get-attr=ATTRIBUTE     an attribute's value
          -S, --set-attr=ATTRIBUTE     set it to -v
          -D, --delete-attr=ATTRIBUTE  remove it
          -C, --cleanup                forget the ticket
          -t, --ticket=ID              the ticket
          -v, --attr-value=VALUE       the value for -S
          -d, --default=VALUE          with -G: what to tell where none is set
          -f, --force                  do it in spite of doubts
          -n, --set-name=ID            accepted
          -i, --nvpair=ID              accepted
          -Q, --quiet                  accepted
          -V, --verbose                accepted
          -$, --version                the version
          -h, --help                   this text

        Example:
          crm_ticket -t ticketA --grant --force

        """);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_ticket", Options, services, args, (input, output, error), Dispatch);

    private static int Dispatch(ToolCall c)
    {
        GivenOptions o = c.Options;
        string? ticket = o.Value("ticket");
        string? command = o.LastOf("info", "details", "raw", "query-xml", "constraints", "get-attr", "cleanup",
            "grant", "revoke", "standby", "activate", "set-attr", "delete-attr");
        if (command is null)
        {
            return c.Misused("Must supply a command");
        }

        List<XElement> states = [.. States(c.Cib).Where(s => ticket is null || s.Id == ticket)];
        switch (command)
        {
            case "info" or "details" or "raw":
                return PrintTickets(c, command, ticket, states);
            case "query-xml":
                return Xml(c, ticket, states);
            case "constraints":
                c.Out.Line("Constraints XML:\n\n" + string.Concat((c.Cib.Section("constraints")?.Elements("rsc_ticket")
                    ?? []).Where(x => ticket is null || (string?)x.Attribute("ticket") == ticket)
                    .Select(x => CibText.Format(x))).TrimEnd('\n'));
                return ExitCode.Ok;
        }

        if (ticket is null)
        {
            return c.Misused("Must supply ticket ID with -t");
        }

        XElement? state = states.FirstOrDefault();
        switch (command)
        {
            case "get-attr":
                string? value = (string?)state?.Attribute(o.Value(command)!) ?? o.Value("default");
                c.Out.Text.Write(value is null ? "" : value + "\n");
                return value is null ? ExitCode.NoSuch : ExitCode.Ok;
            case "cleanup":
                return Cleanup(c, ticket, state);
            default:
                return Change(c, command, ticket, state);
        }
    }

    private static IEnumerable<XElement> States(CibDocument cib) =>
        cib.Section("status")?.Elements("tickets").Elements("ticket_state") ?? [];

    private static int PrintTickets(ToolCall c, string command, string? ticket, List<XElement> states)
    {
        if (ticket is not null && states.Count == 0)
        {
            return Missing(c, ticket);
        }

        foreach (XElement s in states)
        {
            string id = s.Id!;
            if (command == "raw")
            {
                c.Out.Line(id);
                continue;
            }

            bool standby = CibBoolean.IsTrue((string?)s.Attribute("standby"));
            string granted = CibBoolean.IsTrue((string?)s.Attribute("granted")) ? "granted" : "revoked";
            string last = (string?)s.Attribute("last-granted") is { } at ? $" last-granted='{Time(at)}'" : "";
            string all = string.Join(", ", s.Attributes().Where(a => a.Name != "id").Select(a =>
                $"{a.Name}={(a.Name == "last-granted" ? $"'{Time(a.Value)}'" : a.Value)}"));
            string details = all.Length > 0 ? $" ({all})" : "";
            string standbyColumn = standby ? " [standby]" : "          ";
            c.Out.Line($"{id}\t{granted}{standbyColumn}" + (command == "info" ? last : details));
        }

        return ExitCode.Ok;
    }

    private static string Time(string epoch)
    {
        if (long.TryParse(epoch, CultureInfo.InvariantCulture, out long n))
        {
            return CibDocument.CTime(CibTime.FromUnix(n));
        }

        return epoch;
    }

    private static int Missing(ToolCall c, string ticket)
    {
        c.Out.Error($"crm_ticket: No such ticket '{ticket}'");
        return ExitCode.NoSuch;
    }

    private static int Xml(ToolCall c, string? ticket, List<XElement> states)
    {
        if (ticket is not null && states.Count == 0)
        {
            c.Out.Error("crm_ticket: Could not query ticket XML: No such device or address");
            return ExitCode.NoSuch;
        }

        XElement shown = ticket is null ? new XElement("tickets", states) : states[0];
        c.Out.Line("State XML:\n\n" + CibText.Format(shown).TrimEnd('\n'));
        return ExitCode.Ok;
    }

    private static int Cleanup(ToolCall c, string ticket, XElement? state)
    {
        if (state is null)
        {
            return Missing(c, ticket);
        }

        if (!c.Options.Has("force") && CibBoolean.IsTrue((string?)state.Attribute("granted")))
        {
            WarnOfRevoke(c, ticket);
            return ExitCode.NoPrivilege;
        }

        c.Source.Apply([new CibOperation(CibOperationKind.Delete, "status",
            Xml: CibText.Compact(new XElement("ticket_state", new XAttribute("id", ticket))))], null, c.Tool);
        c.Out.Line($"Cleaned up {ticket}");
        return ExitCode.Ok;
    }

    private static void WarnOfRevoke(ToolCall c, string ticket) => c.Out.Error(
        $"crm_ticket: without '{ticket}', the loss-policy of its constraints stops resources or fences nodes.\n"
        + $"See them with: crm_ticket --ticket {ticket} --constraints\n"
        + $"Stop the resources in order first with: crm_ticket --ticket {ticket} --standby\n"
        + "Then revoke the ticket with --force.");

    private static int Change(ToolCall c, string command, string ticket, XElement? state)
    {
        (string name, string? value) = command switch
        {
            "grant" => ("granted", "true"),
            "revoke" => ("granted", "false"),
            "standby" => ("standby", "true"),
            "activate" => ("standby", "false"),
            "set-attr" => (c.Options.Value(command)!, c.Options.Value("attr-value")),
            _ => (c.Options.Value(command)!, null),
        };
        if (command == "set-attr" && value is null)
        {
            return c.Misused($"Must supply value with -v for -S {name}");
        }

        if (name == "granted" && !c.Options.Has("force"))
        {
            if (value == "true")
            {
                c.Out.Error($"crm_ticket: another site may hold '{ticket}', and this cluster cannot see that. "
                    + "If none does, grant it with --force.");
            }
            else
            {
                WarnOfRevoke(c, ticket);
            }

            c.Out.Error("crm_ticket: Ticket modification not allowed");
            return ExitCode.NoPrivilege;
        }

        var fresh = state is null ? new XElement("ticket_state", new XAttribute("id", ticket)) : new XElement(state);
        fresh.SetAttributeValue(name, value);
        if (name == "granted" && value == "true")
        {
            fresh.SetAttributeValue("last-granted", c.Services.Now().ToUnixTimeSeconds());
        }

        if (state is not null)
        {
            c.Source.Apply([new CibOperation(CibOperationKind.Replace, "status", Xml: CibText.Compact(fresh))], null,
                c.Tool);
        }
        else if (value is not null)
        {
            c.Source.Apply([new CibOperation(CibOperationKind.Modify, "status", AllowCreate: true,
                Xml: CibText.Compact(new XElement("tickets", fresh)))], null, c.Tool);
        }

        return ExitCode.Ok;
    }
}
