select orders.id, city, status, quantity * price as amount
from shop.orders
left join shop.customers on customers.id = orders.customer_id
left join shop.products on products.id = orders.product_id
