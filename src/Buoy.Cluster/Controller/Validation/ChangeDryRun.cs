using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller.Validation;

/// <summary>
/// Tries a change on the node that was asked for it, before any other node sees it. All nodes run the same code, so a
/// change that breaks one would break all.
/// </summary>
internal sealed class ChangeDryRun(ControllerContext context)
{
    /// <summary>The attribute on the root element that marks the CIB of a dry run.</summary>
    public const string DryRunAttribute = "trial";

    /// <summary>
    /// Returns an error message if the change is too large or too deeply nested for any code to read, including the ACL
    /// check. Returns null otherwise.
    /// </summary>
    public static string? Excess(ApplyMessage change)
    {
        int size = ClusterJson.Encode(change).Length;
        if (size > MessageParts.MaxBytes)
        {
            return $"the change has {size} bytes, expected at most {MessageParts.MaxBytes}: make it in several steps";
        }

        try
        {
            foreach (var operation in change.Operations.Where(static o => !string.IsNullOrWhiteSpace(o.Xml)))
            {
                // The XML is only scanned, because the time to build a tree grows with the square of its depth.
                using var reader = XmlReader.Create(new StringReader(operation.Xml!),
                    new() { DtdProcessing = DtdProcessing.Parse, MaxCharactersFromEntities = 10_000_000 });
                while (reader.Read())
                {
                    if (reader.Depth > CibNesting.MaxLevels)
                    {
                        return $"line {((IXmlLineInfo)reader).LineNumber}: {CibNesting.TooDeepText}";
                    }
                }
            }

            return null;
        }
        catch (XmlException)
        {
            // The editor stops at the same operation, and names the line.
            return null;
        }
    }

    /// <summary>Sends the change to all members, or refuses it.</summary>
    public void Submit(ApplyMessage change)
    {
        if (Refusal(change) is { } reason)
        {
            context.Refuse(change.RequestId, ControlStatus.Invalid, reason);
        }
        else
        {
            context.Send(change);
        }
    }

    private string? Refusal(ApplyMessage change)
    {
        XElement next, present = context.Cib.Root;
        try
        {
            next = context.Options.Editor(new XElement(present), change.Operations);

            // This is checked only here and not on delivery, because members of two releases could judge differently.
            if (ParameterValidation.Refusal(present, next) is { } wrong)
            {
                return wrong;
            }

            if (context.Options.Scheduler.UnsupportedFeatures(next).Count > 0)
            {
                return null;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // ChangeApplier refuses these with their own status, unless a change that is on its way fixes them.
            return null;
        }

        // Existing problems must not block other changes, because a repair may take several.
        if (Problems(next).Except(Problems(present)).FirstOrDefault() is { } problem)
        {
            return problem;
        }

        if (next.Element("status") is null || ChangeApplier.IsWhole(change))
        {
            next.Element("status")?.Remove();
            next.Add(new XElement(context.Cib.Status));
        }

        next.ReplaceAttributes(present.Attributes());
        next.SetAttributeValue(DryRunAttribute, "1");
        if (Failure(next) is not { } error || Failure(present) is not null)
        {
            return null;
        }

        context.Log(new LogEvent.InternalError("change", error));
        return $"{PlacesOf(next, present)}: refused, because the scheduler fails on it: {error.Message}";
    }

    private Exception? Failure(XElement cib)
    {
        try
        {
            _ = context.Options.Scheduler.Compute(cib, context.Now.Wall);
            _ = EarlyTakeoverPolicy.Plans(cib, int.MaxValue, hasWitness: false);
            _ = ProtectionSetting.Of(cib, ProtectionMode.Off);
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e;
        }
    }

    private static IEnumerable<string> Problems(XElement cib) =>
        CibNesting.RuleProblems(cib).Prepend(CibNesting.TooDeep(cib)).OfType<string>();

    /// <summary>
    /// Names the last few elements that are new or changed, which are the innermost ones, for an error message.
    /// </summary>
    private static string PlacesOf(XElement next, XElement present)
    {
        return string.Join(", ", next.Descendants().ExceptBy(present.Descendants().Select(Tag), Tag)
            .Select(CibNesting.PlaceOf).Distinct().TakeLast(3).DefaultIfEmpty("the change"));

        static string Tag(XElement e) => $"{e.Name} {string.Join(' ', e.Attributes())}";
    }
}
