namespace Buoy.Shell.Recipes;

/// <summary>
/// The available recipes: the built-in ones below, and the user's own from the files in buoy/recipes in the user's
/// configuration directory.
/// </summary>
internal static class RecipeBook
{
    private const string Text =
        """
        virtual-ip|Basic|An address that moves between nodes
          id!|Name of the resource
          ip!|The address, IPv4 or IPv6
          cidr_netmask|Length of its network's prefix; found from the routes where absent
          nic|Interface; found from the routes where absent
          > primitive {id} IPaddr2 params ip={ip} [cidr_netmask={cidr_netmask}] [nic={nic}] \
          >   op monitor interval=10s timeout=20s
        mailto|Basic|Mail to somebody whenever a group moves
          id!|Name of the resource; put it at the end of a group
          email!|To whom
          subject|Subject of the mails
          > primitive {id} MailTo params email={email} [subject={subject}] op monitor interval=10s timeout=10s
        connectivity|Basic|Keep resources off nodes that do not reach a gateway
          id!|Name of the check
          hosts!|Addresses to ask, with blanks between them
          resource!|What must run where they answer
          > primitive {id} ocf:pacemaker:ping params host_list={hosts} multiplier=1000 dampen=5s \
          >   op monitor interval=10s timeout=60s
          > clone {id}-clone {id} meta interleave=true
          > location {id}-{resource} {resource} rule -inf: not_defined pingd or pingd lte 0
        balancer|Server|The load balancer with the address that it serves
          id!|Name of the group
          ip!|The address
          cidr_netmask|Length of its network's prefix
          conffile=/etc/haproxy/haproxy.cfg|Its configuration
          > primitive {id}-ip IPaddr2 params ip={ip} [cidr_netmask={cidr_netmask}] op monitor interval=10s timeout=20s
          > primitive {id}-haproxy ocf:heartbeat:haproxy params conffile={conffile} \
          >   op monitor interval=10s timeout=20s
          > group {id} {id}-ip {id}-haproxy
        apache|Server|An Apache web server with its address
          id!|Name of the group
          ip!|The address
          configfile=/etc/apache2/apache2.conf|Its configuration
          statusurl|Page that the monitor asks for
          > primitive {id}-ip IPaddr2 params ip={ip} op monitor interval=10s timeout=20s
          > primitive {id}-apache apache params configfile={configfile} [statusurl={statusurl}] \
          >   op start interval=0 timeout=40s op stop interval=0 timeout=60s op monitor interval=10s timeout=20s
          > group {id} {id}-ip {id}-apache
        nginx|Server|An nginx web server with its address
          id!|Name of the group
          ip!|The address
          configfile=/etc/nginx/nginx.conf|Its configuration
          > primitive {id}-ip IPaddr2 params ip={ip} op monitor interval=10s timeout=20s
          > primitive {id}-nginx nginx params configfile={configfile} op start interval=0 timeout=60s \
          >   op stop interval=0 timeout=60s op monitor interval=10s timeout=30s
          > group {id} {id}-ip {id}-nginx
        filesystem|File system|A file system that is mounted on one node
          id!|Name of the resource
          device!|What is mounted
          directory!|Where
          fstype!|Type of the file system
          options|Options of mount
          > primitive {id} Filesystem params device={device} directory={directory} fstype={fstype} \
          >   [options={options}] op start interval=0 timeout=60s op stop interval=0 timeout=60s \
          >   op monitor interval=20s timeout=40s
        exportfs|File system|A directory that other machines may mount by NFS
          id!|Name of the resource
          directory!|The directory
          clientspec!|Who may mount it
          fsid!|Number of the file system, the same on all nodes
          options=rw|Options of the export
          > primitive {id} exportfs params directory={directory} clientspec={clientspec} fsid={fsid} \
          >   options={options} op start interval=0 timeout=40s op stop interval=0 timeout=120s \
          >   op monitor interval=10s timeout=20s
        fence-ipmi|Fencing|A node is turned off through its management board
          id!|Name of the device
          node!|The node
          ip!|Address of its board
          username!|User there
          password!|The password
          > primitive {id} stonith:fence_ipmilan params ip={ip} username={username} password={password} lanplus=1 \
          >   pcmk_host_list={node} op monitor interval=60s timeout=20s
          > location {id}-not-there {id} -inf: {node}
        """;

    private static readonly IReadOnlyList<Recipe> BuiltIn = Recipe.Read(Text);

    /// <summary>Returns all recipes. A user's recipe overrides a built-in one of the same name.</summary>
    public static IReadOnlyList<Recipe> All(Crm crm)
    {
        string directory = DirectoryPath(crm, "recipes");
        var own = new List<Recipe>();
        string[] files = Directory.Exists(directory) ? Directory.GetFiles(directory) : [];
        foreach (string file in files.Order(StringComparer.Ordinal))
        {
            try
            {
                own.AddRange(Recipe.Read(File.ReadAllText(file)));
            }
            catch (FormatException e)
            {
                crm.Messages.Error($"{file}:{e.Message}");
            }
        }

        return [.. own.Concat(BuiltIn).DistinctBy(r => r.Name)];
    }

    /// <summary>Returns the path of a subdirectory of the user's Buoy configuration directory.</summary>
    public static string DirectoryPath(Crm crm, string name) => Path.Combine(crm.Services.Variable("XDG_CONFIG_HOME")
        ?? Path.Combine(crm.Services.Variable("HOME") ?? "/root", ".config"), "buoy", name);
}
