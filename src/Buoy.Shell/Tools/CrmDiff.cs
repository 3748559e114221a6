using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_diff(8): prints the difference between two CIBs as a patch, or applies a patch.</summary>
internal sealed class CrmDiff(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        Usage: crm_diff -o FILE|-O XML -n FILE|-N XML [OPTION …]
               crm_diff -o FILE|-O XML -p PATCH
        Tells how two configurations differ, as a patch for cibadmin --patch, or applies one.
        Exit status 0: they are the same; 1: the patch is on the output.

          -o, --original=FILE           the first one; - is the input
          -O, --original-string=STRING  the first one, given here
          -n, --new=FILE                the second one; - is the input
          -N, --new-string=STRING       the second one, given here
          -p, --patch=FILE              a patch to apply to the first one
          -c, --cib                     they are CIBs: the patch names the digest of its result
          -s, --stdin                   accepted
          -u, --no-version              without the versions
          -V, --verbose                 accepted
          -$, --version                 the version
          -h, --help                    this text

        Example:
          cibadmin -Q > before.xml; crm_diff -o before.xml -n after.xml > patch.xml; cibadmin -P -x patch.xml

        """);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_diff", Options, services, args, (input, output, error), c =>
        {
            if (Read(c, "original") is not { } before)
            {
                c.Out.Error("crm_diff: the original is no well-formed XML");
                return ExitCode.BadData;
            }

            if (Read(c, c.Options.Has("patch") ? "patch" : "new") is not { } second)
            {
                c.Out.Error("crm_diff: the new version or patch is no well-formed XML");
                return ExitCode.BadData;
            }

            if (c.Options.Has("patch"))
            {
                c.Out.Text.Write(CibPatch.Apply(CibDocument.Over(before), second).ToXml());
                return ExitCode.Ok;
            }

            XElement? patch = CibPatch.Make(
                before, second, !c.Options.Has("no-version"), c.Options.Has("cib"));
            c.Out.Text.Write(patch is null ? "" : CibText.Format(patch));
            return patch is null ? ExitCode.Ok : ExitCode.Error;
        });

    private static XElement? Read(ToolCall c, string option)
    {
        try
        {
            string? text = c.Options.Value(option + "-string");
            if (text is null && c.Options.Value(option) is { } file)
            {
                text = file == "-" ? CibFile.ReadToEnd(c.Input) : CibFile.ReadText(file, InputFile.OpenRead);
            }

            return text is null ? null : CibXml.Parse(text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or XmlException)
        {
            return null;
        }
    }
}
