using System.Text;
using System.Xml;
using System.Xml.Linq;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>Sends a whole CIB through the ring in parts, and reassembles it.</summary>
internal sealed class CibTransfer(ControllerContext context)
{
    private const int PartChars = 200_000, MaxParts = 1000;
    private readonly StringBuilder _text = new();
    private int _next;

    /// <summary>The reassembled CIB, or null if it is incomplete or cannot be parsed.</summary>
    public XElement? Received { get; private set; }

    /// <summary>Sends this node's CIB.</summary>
    /// <param name="to">The member that has asked for it, or null for all that need it.</param>
    public static void Send(ControllerContext context, ClusterView view, uint? to)
    {
        var cib = new XElement(context.Cib.Root);
        cib.Element("status")!.Add(context.Cib.History.ToXml());
        string text = cib.ToString(SaveOptions.DisableFormatting);
        int parts = Math.Max(1, (text.Length + PartChars - 1) / PartChars);
        for (int i = 0; i < parts; i++)
        {
            int from = i * PartChars;
            context.Send(new CibMessage(view.RingId.Seq, view.RingId.Rep, to, i, parts,
                text.Substring(from, Math.Min(PartChars, text.Length - from))));
        }
    }

    /// <summary>Adds a part. Returns true if it was the last one.</summary>
    public bool Add(CibMessage part)
    {
        if (part.Part != _next || part.Parts > MaxParts)
        {
            return false;
        }

        _text.Append(part.Text);
        if (++_next != part.Parts)
        {
            return false;
        }

        try
        {
            var root = XElement.Parse(_text.ToString());
            Received = root.Name == "cib" ? root : throw new XmlException("the root is not <cib>");
        }
        catch (XmlException e)
        {
            context.Log(new LogEvent.CibUnreadable(e.Message));
        }

        return true;
    }
}
