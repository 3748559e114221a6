using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Joining;
using Buoy.Control;
using Buoy.Linux.Files;
using Buoy.Scheduler.Model;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>cibadmin(8).</summary>
internal sealed class CibAdmin(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        cibadmin - query and edit the Pacemaker configuration
        Usage: cibadmin COMMAND [OPTION …]

        Commands:
          -Q, --query              tell the CIB, or a part of it (-o, -A)
          -C, --create             add an element; it must not exist
          -M, --modify             change an element; with -c make it where it is missing
          -R, --replace            put an element in place of the one with its id, or a whole section or CIB
          -D, --delete             remove the first element that has the same name and attributes
          -d, --delete-all         with -A: remove all that it selects
          -P, --patch              apply what crm_diff made
          -E, --erase              empty the whole CIB
          -B, --bump               count its epoch up
          -u, --upgrade            bring it to the newest schema
          -a, --empty[=SCHEMA]     print an empty CIB
          -5, --md5-sum            the digest of a CIB on disk
          -6, --md5-sum-versioned  the digest that daemons compare
          -!, --feature            what this program is
          -$, --version            its version
          -?, --help               this text

        Elements, one of:
          -X, --xml-text=XML       given here
          -x, --xml-file=FILE      in a file
          -p, --xml-pipe           on the input

        Which:
          -o, --scope=SECTION      configuration, nodes, resources, constraints, crm_config, rsc_defaults, op_defaults,
                                   acls, fencing-topology, tags, alerts, status
          -A, --xpath=XPATH        what this selects
          -e, --node-path          with -A: tell only where it stands
          -n, --no-children        without what is inside

        More:
          -c, --allow-create       with --modify: make what is missing
          -f, --force              do it in spite of the danger
          -U, --user=USER          with the rights of this user (for root and hacluster)
          -S, --show-access[=HOW]  with -U: mark what the user may do (text, color, namespace)
          -l, --local              accepted
          -s, --sync-call          accepted
          -t, --timeout=SECONDS    accepted
          -N, --node=NODE          accepted
          -V, --verbose            accepted

        Examples:
          cibadmin -Q -o crm_config
          cibadmin -Q -A "//nvpair[@name='target-role']"
          cibadmin -M -X '<primitive id="vip" description="the address"/>'

        """,
        abbreviated: true);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        GivenOptions o = Options.Read(args);
        string? command = o.LastOf("help", "version", "feature", "query", "create", "modify", "replace", "delete",
            "delete-all", "patch", "erase", "bump", "upgrade", "empty", "md5-sum", "md5-sum-versioned");
        if (o.Problem is not null || command is null)
        {
            error.Write(o.Problem is { } problem ? $"cibadmin: {problem}\n{Options.Help}" : Options.Help);
            return ExitCode.Usage;
        }

        switch (command)
        {
            case "help" or "version":
                output.Write(command == "help" ? Options.Help : ShellServices.VersionText);
                return ExitCode.Ok;
            case "feature":
                output.Write($"Pacemaker 2.1.5 (Build: buoy): feature-set-{CibDocument.FeatureSet}\n");
                return ExitCode.Ok;
            case "empty":
                output.Write(Empty(o.Value("empty") ?? o.Rest.FirstOrDefault()));
                return ExitCode.Ok;
            case "erase" or "upgrade" or "delete-all" when !o.Has("force"):
                error.Write($"cibadmin: --{command} cannot be undone, so it needs --force. Nothing was changed.\n");
                return ExitCode.Unsafe;
        }

        using ControlConnection connection = services.Connect();
        try
        {
            XElement? xml = Given(o, input);
            return command switch
            {
                "md5-sum" or "md5-sum-versioned" => Digest(xml, command == "md5-sum-versioned", output, error),
                "query" => Query(services.Source(connection), o, output),
                _ => Change(services.Source(connection), o, command, xml),
            };
        }
        catch (CibException e)
        {
            return ReportError(e, o, output, error);
        }
    }

    private static string Empty(string? schema)
    {
        CibDocument cib = CibDocument.Empty();
        cib.Edit(root =>
        {
            root.SetAttributeValue("epoch", 1);
            root.SetAttributeValue("validate-with", schema ?? CibDocument.ValidateWith);
        });
        return cib.ToXml();
    }

    /// <summary>Parses the XML given with -X, -x or -p. Returns null if none of these options is given.</summary>
    private static XElement? Given(GivenOptions o, TextReader input)
    {
        string? file = o.Value("xml-file");
        string from = file ?? "input string";
        try
        {
            string? text = o.Value("xml-text");
            if (text is null && file is not null)
            {
                text = CibFile.ReadText(file, InputFile.OpenRead);
            }
            else if (text is null && o.Has("xml-pipe"))
            {
                text = CibFile.ReadToEnd(input);
            }

            return text is null ? null : CibXml.Parse(text, LoadOptions.SetLineInfo);
        }
        catch (Exception e) when (e is XmlException or IOException or UnauthorizedAccessException)
        {
            throw new CibException(ExitCode.Invalid, $"Couldn't parse input from {from}.\n{e.Message}")
            {
                Fault = CibFault.UnreadableInput,
            };
        }
    }

    /// <summary>Prints an error in cibadmin's wording and returns the exit status.</summary>
    private static int ReportError(CibException e, GivenOptions o, TextWriter output, TextWriter error)
    {
        switch (e.Status)
        {
            case ControlStatus.NotConnected:
                error.Write(PacemakerTexts.NoCib + "\n");
                break;
            case ControlStatus.NoPermission:
                error.Write("Call failed: Permission denied\n");
                break;
            case ControlStatus.NoSuchObject:
                error.Write("Call failed: No such device or address\n");
                break;
            case ControlStatus.Exists:
                Refused(o, "File exists", output);
                error.Write("Call failed: File exists\n");
                break;
            case ControlStatus.OldData:
                error.Write($"Call failed: {PacemakerTexts.OlderUpdate}\n");
                break;
            case ControlStatus.Invalid when e.Fault != CibFault.UnreadableInput:
                error.Write($"Call failed: {PacemakerTexts.AgainstSchema}\n{e.Message}\n");
                break;
            case ControlStatus.Invalid or ExitCode.Usage:
                error.Write(e.Message + "\n");
                break;
            default:
                error.Write($"Call failed: {e.Message}\n");
                break;
        }

        return e.Status;
    }

    /// <summary>Prints a <c>failed</c> element with the XML that could not be created.</summary>
    private static void Refused(GivenOptions o, string reason, TextWriter output)
    {
        if (o.Value("xml-text") is { } text)
        {
            XElement e = CibXml.Parse(text);
            output.Write(CibText.Format(new XElement("failed", new XElement("failed_update",
                new XAttribute("id", e.Id ?? ""), new XAttribute("object_type", e.Name.LocalName),
                new XAttribute("operation", "cib_create"), new XAttribute("reason", reason), e))));
        }
    }

    private static int Digest(XElement? xml, bool versioned, TextWriter output, TextWriter error)
    {
        if (xml is null)
        {
            throw new CibException(ExitCode.Usage, "expected XML: -X TEXT, -x FILE, or -p for the input");
        }

        string? set = (string?)xml.Attribute("crm_feature_set");
        error.Write(versioned ? $"Versioned ({set ?? "none"}) digest: " : "Digest: ");
        output.Write(CibText.PacemakerDigest(xml, versioned && set is not null) + "\n");
        return ExitCode.Ok;
    }

    private static int Query(ICibSource source, GivenOptions o, TextWriter output)
    {
        CibDocument cib = source.Query(o.Value("user"));
        if (o.Value("xpath") is { } xpath)
        {
            IReadOnlyList<XElement> found = Select(cib, xpath);
            if (found.Count == 0)
            {
                throw new CibException(ExitCode.NoSuch, "nothing selected");
            }

            if (o.Has("node-path"))
            {
                output.Write(string.Concat(found.Select(e => Path(e) + "\n")));
            }
            else if (found.Count == 1)
            {
                output.Write(CibText.Format(Part(found[0], o)));
            }
            else
            {
                string matches = string.Concat(found.Select(e => CibText.Format(Part(e, o), 1)));
                output.Write("<xpath-query>\n" + matches + "</xpath-query>\n");
            }

            return ExitCode.Ok;
        }

        string? scope = o.Value("scope");
        bool known = scope is null or "configuration" or "status" || CibDocument.Sections.Contains(scope);
        XElement section = cib.Section(known ? scope : null)
            ?? throw new CibException(ExitCode.NoSuch, $"no section {scope}");
        output.Write(CibText.Format(Part(section, o)));
        return ExitCode.Ok;
    }

    /// <summary>
    /// Returns the elements that an XPath selects. If it selects an attribute, returns that attribute's element.
    /// </summary>
    private static IReadOnlyList<XElement> Select(CibDocument cib, string xpath)
    {
        int attribute = xpath.LastIndexOf("/@", StringComparison.Ordinal);
        if (attribute > 0 && xpath.IndexOf(']', attribute) < 0)
        {
            xpath = $"{xpath[..attribute]}[{xpath[(attribute + 1)..]}]";
        }

        try
        {
            return cib.Select(xpath);
        }
        catch (CibException e)
        {
            throw new CibException(ExitCode.NoSuch, e.Message);
        }
    }

    private static string Path(XElement e) => string.Concat(e.AncestorsAndSelf().Reverse().Select(a =>
        $"/{a.Name.LocalName}{(a.Attribute("id") is { } id ? $"[@id='{id.Value}']" : "")}"));

    private static XElement Part(XElement e, GivenOptions o) =>
        o.Has("no-children") ? new XElement(e.Name, e.Attributes()) : e;

    private static int Change(ICibSource source, GivenOptions o, string command, XElement? xml)
    {
        string? scope = o.Value("scope"), xpath = o.Value("xpath"), user = o.Value("user");
        bool needsXml = command is "create" or "modify" or "replace" or "patch"
            || (command == "delete" && xpath is null);
        if (xml is null && needsXml)
        {
            throw new CibException(ExitCode.Software, "Invalid argument");
        }

        string? text = xml is null ? null : CibText.Compact(xml);
        IReadOnlyList<CibOperation> operations;
        switch (command)
        {
            case "patch":
                return Patch(source, xml!, user);
            case "erase":
                operations = [new CibOperation(CibOperationKind.Erase)];
                break;
            case "bump":
                operations = [new CibOperation(CibOperationKind.Modify, Xml: "<cib num_updates=\"0\"/>")];
                break;
            case "upgrade":
                operations = Upgrade(source.Query(user));
                break;
            case "create" when scope is null && xpath is null && !CibDocument.Sections.Contains(xml!.Name.LocalName):
                throw new CibException(ExitCode.NoSuch, $"say with -o where <{xml.Name}> belongs");
            case "create":
                operations = [new CibOperation(CibOperationKind.Create, scope, xpath, text)];
                break;
            case "modify":
                operations = [new CibOperation(CibOperationKind.Modify, scope, xpath, text, o.Has("allow-create"))];
                break;
            case "replace":
                if (xml!.Name == "cib" && scope is null)
                {
                    var given = CibDocument.Over(new XElement(xml)).Version;
                    if (given.CompareTo(source.Query(user).Version) < 0)
                    {
                        throw new CibException(ExitCode.Old, $"the CIB given is of version {given}");
                    }
                }

                operations = [new CibOperation(CibOperationKind.Replace, scope, xpath, text)];
                break;
            case "delete" when xpath is not null:
                // Delete only the first match, by an XPath that selects nothing else.
                IReadOnlyList<XElement> found = Select(source.Query(user), xpath);
                operations = found.Count == 0 ? []
                    : [new CibOperation(CibOperationKind.Delete, scope, $"({xpath})[1]")];
                break;
            default:
                operations = [new CibOperation(CibOperationKind.Delete, scope, xpath, text)];
                break;
        }

        if (operations.Count > 0)
        {
            source.Apply(operations, null, "cibadmin", user);
        }

        return ExitCode.Ok;
    }

    /// <summary>Applies a patch to the current CIB, and retries if a concurrent change interferes.</summary>
    private static int Patch(ICibSource source, XElement patch, string? user)
    {
        const int MaxAttempts = 100;
        for (int attempt = 1; ; attempt++)
        {
            CibDocument before = source.Query(user);
            CibDocument after = CibPatch.Apply(before, patch);
            CibChanges changes = CibChanges.Between(before, after);
            List<CibOperation> operations = [.. changes.Operations,
                .. CibPatch.Replacements(before, after).Where(o => o.Section == "status")];
            try
            {
                if (operations.Count > 0)
                {
                    source.Apply(operations, changes.NeedsVersion ? before.Version : null, "cibadmin", user);
                }

                return ExitCode.Ok;
            }
            catch (CibException e) when (attempt < MaxAttempts && e.Status is ControlStatus.OldData
                or ControlStatus.NoSuchObject or ControlStatus.Exists)
            {
                // Somebody changed the same objects since they were read.
            }
        }
    }

    private static IReadOnlyList<CibOperation> Upgrade(CibDocument cib)
    {
        CibDocument newer = cib.Clone();
        if (!newer.Upgrade())
        {
            return [];
        }

        return
        [
            new CibOperation(CibOperationKind.Replace, "configuration",
                Xml: CibText.Compact(newer.Section("configuration")!)),
            // A new admin_epoch keeps older copies from winning against the upgraded one. Pacemaker does the same.
            new CibOperation(CibOperationKind.Modify, Xml: $"<cib validate-with=\"{CibDocument.ValidateWith}\" "
                + $"admin_epoch=\"{cib.Version.AdminEpoch + 1}\" epoch=\"1\" num_updates=\"0\"/>"),
        ];
    }
}
