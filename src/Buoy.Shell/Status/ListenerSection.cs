using Buoy.Cib;
using Buoy.Service;

namespace Buoy.Shell.Status;

/// <summary>Lists other processes that listen on a balancer's ports. It is printed only while there are some.</summary>
public static class ListenerSection
{
    public static void Print(TextWriter o, CibDocument cib)
    {
        if (ForeignListener.All(cib.Root).ToList() is [_, ..] listeners)
        {
            o.Write("\nForeign Listeners:\n");
            listeners.ForEach(l => o.Write($"  * {l.Resource} on {l.Node}: {l.Text}. {ForeignListener.Advice}\n"));
        }
    }
}
